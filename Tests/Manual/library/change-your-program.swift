// with: Examples/Upgrade/FirstShop.swift
